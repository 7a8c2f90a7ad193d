# Every user and role of the cluster. --prune deletes all others, except root.
roles:
  shop:
    permissions:
      - { access: read, prefix: config/ }
      - { access: read, prefix: settings/shop/ }
      - { access: readwrite, prefix: shop/ }
    services:
      - { name: shop }
users:
  ci: { roles: [root], certificate: true }
  shop: { roles: [shop], certificate: true }
