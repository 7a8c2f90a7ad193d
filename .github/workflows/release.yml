# Publishes the release of a tag vX.Y.Z. CONTRIBUTING.md describes the setup.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions: {}

# Two runs could both find a destination empty, and the later one would overwrite it.
concurrency:
  group: release-${{ github.ref }}

defaults:
  run:
    shell: bash

env:
  NPM_REGISTRY: ${{ vars.NPM_REGISTRY }}
  OCI_REGISTRY: ${{ vars.OCI_REGISTRY }}

jobs:
  # This job runs the build tools, so it has no registry credentials.
  build:
    runs-on: ubuntu-latest
    # mmdebstrap builds the image from Debian's packages, and needs Debian's keys.
    container:
      image: node:26-bookworm
      options: --privileged --init
    timeout-minutes: 45
    permissions:
      contents: read
      id-token: write
      attestations: write
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: apt-get update -qq && apt-get install -y -qq --no-install-recommends mmdebstrap qemu-user
      - run: npm ci --ignore-scripts
      - name: Build
        run: |
          npm run release -- publish --build --out release/files \
            --tag "$GITHUB_REF_NAME" \
            --repository "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" \
            --npm-registry "$NPM_REGISTRY" \
            --image-name "$OCI_REGISTRY/${GITHUB_REPOSITORY,,}" \
            --chart-registry "$OCI_REGISTRY/${GITHUB_REPOSITORY_OWNER,,}/charts"
      - id: attest
        uses: actions/attest-build-provenance@v3
        with:
          subject-checksums: release/files/SHA256SUMS
      - run: cp "$BUNDLE" release/files/attestation.sigstore.json
        env:
          BUNDLE: ${{ steps.attest.outputs.bundle-path }}
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: release/files
          if-no-files-found: error
          compression-level: 0

  # "Re-run failed jobs" repeats only this job, with the files of the first attempt.
  publish:
    needs: build
    # This runner has skopeo, helm and gh.
    runs-on: ubuntu-24.04
    environment: release
    # A rerun can wait for npm's scan of each package.
    timeout-minutes: 60
    permissions:
      contents: write
      packages: write
      # npm exchanges this token for its credentials (trusted publishing).
      id-token: write
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - uses: actions/download-artifact@v4
        with:
          name: release
          path: release/files
      - name: Log in to the container registry
        env:
          TOKEN: ${{ github.token }}
        run: |
          skopeo login --username "$GITHUB_ACTOR" --password-stdin "$OCI_REGISTRY" <<< "$TOKEN"
          helm registry login --username "$GITHUB_ACTOR" --password-stdin "$OCI_REGISTRY" <<< "$TOKEN"
      - name: Publish
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          npm run release -- publish --apply --out release/files \
            --attestation release/files/attestation.sigstore.json \
            --tag "$GITHUB_REF_NAME" \
            --repository "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" \
            --npm-registry "$NPM_REGISTRY" \
            --image-name "$OCI_REGISTRY/${GITHUB_REPOSITORY,,}" \
            --chart-registry "$OCI_REGISTRY/${GITHUB_REPOSITORY_OWNER,,}/charts"
