package subjects

// NoopKey is the key of a record that all schema registries ignore.
const NoopKey = `{"keytype":"NOOP","magic":0}`
