currency: EUR
checkout:
  timeoutMs: 5000
