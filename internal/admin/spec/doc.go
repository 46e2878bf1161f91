// Package spec describes a cluster without its records: topics, settings, ACLs, quotas and users.
// gregor export prints such a description, gregor apply makes a cluster match one, and each
// generation of a backup has one.
//
// [Read] gets the description of a cluster. [NewPlan] compares a cluster with a description, and
// [Plan.Execute] makes the changes. [Add] does both for a restore. They use only requests that
// Apache Kafka has too, and no client library, because brokers also make backups.
//
// A plan keeps no state. After an interruption, a new plan has the changes that are still missing.
package spec
