// Package listeners opens the ports of a node, and sets up TLS and SASL for both incoming and
// outgoing connections.
//
// A [Set] contains the broker listeners, the controller listeners, and dialers for the same
// listeners on other nodes. Security settings are validated before a port opens, so a mistake fails
// the start instead of leaving a port unprotected. Broker listeners can be added and removed at run
// time; see [Set.Follow].
//
// A listener is blocked while one of its security settings cannot be resolved. A blocked listener
// closes every new connection, because a default in place of the setting might admit more clients.
// [Protection] also blocks a listener that is more open than another one.
//
// An early connection was accepted while the node was starting, before the broker's server ran; see
// [Early].
//
// After [Set.Open], the caller must call [Set.CloseBroker] and [Set.CloseController], and then
// [Set.Wait].
package listeners
