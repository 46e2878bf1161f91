// Package console implements the web console, an http.Handler that shows and changes a cluster.
// This package handles HTTP, logins and limits. Package pages builds each page from data read by
// package cluster, and package view renders it. Start reading at Console.ServeHTTP and
// Console.serve.
//
// The console has no private API. Each session is a Kafka client with its user's name and password,
// so the brokers apply that user's ACLs and quotas.
//
// The console must not slow down its broker, so all its work is limited:
//
//   - It accepts 64 concurrent requests, 4 logins a second, and forms of 256 KiB.
//   - It works on 3 pages or actions, and on 1 record or plan, at a time. Each slot then stays idle
//     for as long as the work took, up to a second.
//   - All searches and exports share one search.Budget of processor time and memory.
//   - All sessions together cache about 64 MiB of schemas, for up to five minutes.
//   - The doctor's checks run only while a user views them, at intervals of a minute plus 10 s per
//     1,000 partitions.
package console
