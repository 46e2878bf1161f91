//go:build !linux && !windows && !darwin

package process

// addDetails does nothing on this platform, where ps is the only source of information about a
// process.
func (p *Running) addDetails() {}
