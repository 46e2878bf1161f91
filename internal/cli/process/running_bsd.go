//go:build !linux && !windows && !darwin

package process

// addDetails adds nothing to what ps shows.
func (p *Running) addDetails() {}
