package process

import "os"

// readyEnv is the environment variable that holds the file descriptor on which a background server
// reports that it is ready.
const readyEnv = "GREGOR_READY_FD"

// notifyParent tells the parent process that this server is ready. It does nothing unless
// StartDaemon started the server.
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
