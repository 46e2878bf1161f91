package process

import "os"

// readyEnv names the file descriptor on which a server in the background reports that it is ready.
const readyEnv = "GREGOR_READY_FD"

// notifyParent notifies the parent's StartDaemon, if any, that this server is ready.
func notifyParent() {
	if os.Getenv(readyEnv) != "3" {
		return
	}
	f := os.NewFile(3, "ready")
	if f == nil {
		return
	}
	_, _ = f.WriteString("ready\n")
	_ = f.Close()
}
