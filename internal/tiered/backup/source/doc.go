// Package source collects the state of one broker for the backup in the remote store: topics, logs,
// group offsets and schemas. It is separate from package backup so that tools can read a backup
// without depending on replicas and coordinators.
package source
