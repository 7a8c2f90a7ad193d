# For .github/workflows/ of the repository that has this folder's files at its top.
name: cluster
on:
  pull_request:
  push:
    branches: [main]
permissions:
  contents: read
jobs:
  # The runners have kvorum installed. Only the apply job needs to reach the members.
  validate:
    if: github.event_name == 'pull_request'
    runs-on: self-hosted
    steps:
      - uses: actions/checkout@v4
      - run: kvorum sync . --prune --offline
  apply:
    if: github.event_name == 'push'
    runs-on: self-hosted
    environment: cluster
    concurrency: cluster-apply
    steps:
      - uses: actions/checkout@v4
      # The runner empties its temporary directory after each job.
      - run: |
          umask 077
          printenv CA_PEM > "$ETCDCTL_CACERT"
          printenv CERT_PEM > "$ETCDCTL_CERT"
          printenv KEY_PEM > "$ETCDCTL_KEY"
          kvorum sync . --prune --apply
        env:
          ETCDCTL_ENDPOINTS: ${{ vars.ETCD_ENDPOINTS }}
          ETCDCTL_CACERT: ${{ runner.temp }}/ca.crt
          ETCDCTL_CERT: ${{ runner.temp }}/ci.crt
          ETCDCTL_KEY: ${{ runner.temp }}/ci.key
          CA_PEM: ${{ vars.ETCD_CA }}
          CERT_PEM: ${{ vars.ETCD_CERT }}
          KEY_PEM: ${{ secrets.ETCD_KEY }}
