# For .github/workflows/ of the repository that has this folder's files at its top.
name: cluster
on:
  pull_request:
  push:
    branches: [main]
permissions:
  contents: read
jobs:
  # The runners have kvorum installed, and can reach the members.
  plan:
    if: github.event_name == 'pull_request'
    runs-on: self-hosted
    environment: cluster
    steps:
      - uses: actions/checkout@v4
      - run: sh with-credentials.sh sh ci.sh plan
        env: &connection
          ETCDCTL_ENDPOINTS: ${{ vars.ETCD_ENDPOINTS }}
          CA_PEM: ${{ vars.ETCD_CA }}
          CERT_PEM: ${{ vars.ETCD_CERT }}
          KEY_PEM: ${{ secrets.ETCD_KEY }}
  apply:
    if: github.event_name == 'push'
    runs-on: self-hosted
    environment: cluster
    concurrency: cluster-apply
    steps:
      - uses: actions/checkout@v4
      - run: sh with-credentials.sh sh ci.sh apply
        env: *connection
