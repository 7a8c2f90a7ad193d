access: access.yaml
schemas: { config/databases/: database.schema.json }
keys:
  - { prefix: config/, from: documents }
  - { prefix: settings/, from: settings, flatten: true }
