// Package health tracks the current problems of a node. A log line reports an event, and soon
// scrolls away. A problem is a state that lasts until an operator acts or its cause ends. Each kind
// of problem has a metric, an alert and a finding of gregor doctor, and all three are generated
// from [Kinds].
//
// A component reports to the [Board] of its node in one of three ways:
//
//   - With [Board.Watch] it derives its problems from its state on each query. Prefer this, because
//     no stale problem can be left on the board.
//   - A loop that knows only the result of its last attempt calls [Board.Set] and [Board.Clear].
//   - A component that may never learn that a failure has ended records it in a [Recent], where it
//     expires.
//
// Many states are normal for a short time, for example during an election. So each kind has a grace
// period, and a problem is shown only after it has lasted that long.
package health
