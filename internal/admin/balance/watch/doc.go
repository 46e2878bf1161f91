// Package watch detects two health problems from the metadata alone: brokers with far less load
// than others, and brokers whose retention or security settings differ. It runs in every broker,
// even without automatic balancing, so it must be cheap: it counts replicas and leaders, but
// computes no moves.
//
// The metadata does not normally contain a broker's properties file. Each broker therefore
// announces the relevant settings as feature names in its registration (see Features). Announced
// values must never reveal a secret.
package watch
