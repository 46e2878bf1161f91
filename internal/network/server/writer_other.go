//go:build !linux

package server

func (w *progressConn) writeWithMore([]byte) (handled bool, err error) { return false, nil }
