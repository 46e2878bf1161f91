// Package storage implements the tools that work on the directories of a stopped node:
// kafka-storage, which formats and describes them, and gregor check, which verifies their files.
//
// A directory without meta.properties is not necessarily empty. Formatting never gives existing
// data a new identity, and never bootstraps a second quorum for an existing cluster; see checkUsed
// and checkNewQuorum.
package storage
