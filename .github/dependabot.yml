version: 2
updates:
  - package-ecosystem: npm
    directories: ["/", "/site", "/.stryker"]
    schedule:
      interval: weekly
    cooldown:
      default-days: 7
    commit-message:
      prefix: build
    groups:
      development:
        dependency-type: development
    ignore:
      # These types must match the oldest supported Node.js.
      - dependency-name: "@types/node"
        update-types: ["version-update:semver-major"]
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
    commit-message:
      prefix: ci
