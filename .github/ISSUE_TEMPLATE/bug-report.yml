name: Bug report
description: A wrong result, a crash, or a difference from etcd
body:
  - type: markdown
    attributes:
      value: Report a vulnerability privately, as SECURITY.md describes. Remove secrets from any output that you paste.
  - type: textarea
    id: problem
    attributes:
      label: What happened, and what did you expect?
      description: Include the steps that reproduce it, and Go etcd's result if you know it.
    validations:
      required: true
  - type: textarea
    id: environment
    attributes:
      label: Versions and flags
      description: The output of `etcd --version`, the members' flags, the client library, and any proxy.
    validations:
      required: true
  - type: textarea
    id: doctor
    attributes:
      label: Output of kvorum doctor
      description: Run `kvorum doctor` with the endpoints and credentials that you pass to `etcdctl`.
      render: text
  - type: textarea
    id: logs
    attributes:
      label: Logs of the members
      render: text
