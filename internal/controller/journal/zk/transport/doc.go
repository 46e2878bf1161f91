// Package transport provides the connections underneath the ZooKeeper client library, and corrects
// three behaviours of that library:
//
//   - After a session has expired, the library would continue in a new session. A [Dialer] belongs
//     to one session, and refuses to connect once that session has ended.
//   - After a reconnect, the library can lose watch events. The connections of a Dialer hide all
//     zxids from the library, which makes every watch on an existing znode fire instead.
//   - The library would resolve host names only once. With [Hosts] they are resolved for each
//     connection.
//
// The caller must create a new Dialer for each session, and call Deny before it returns from the
// library's callback for an expiry. It must expect watches to fire without a change.
package transport
