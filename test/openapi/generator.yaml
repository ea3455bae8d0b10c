post_hooks: []
literal_enums: true
# The generator knows neither as a body.
content_type_overrides:
  application/x-ndjson: application/octet-stream
  text/plain: application/octet-stream
