//go:build !linux

package namespace

import (
	"errors"
	"os/exec"
)

func enterNewNetwork() (int, error) { return 0, errors.ErrUnsupported }
func enterNetwork(string) error     { return errors.ErrUnsupported }
func killWithThread(*exec.Cmd)      {}
func (*slowDisk) intercept() error  { return errors.ErrUnsupported }
