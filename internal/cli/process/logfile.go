package process

// logFileEnv tells a server in the background the path of the file that is its standard output and error.
const logFileEnv = "GREGOR_DAEMON_FILE"

// LogName names the log of a server in the background.
type LogName struct {
	Program string // PROGRAM.out is Kafka's name for the file. Here it is a link to the log of the server that was started last.
	Node    string // tells the servers of one program apart
}

func (n LogName) file() string { return n.Program + "-" + n.Node + ".out" }

// Rotation limits the log of a server in the background.
type Rotation struct {
	MaxBytes int64 // of a file; 0: it is never rotated
	OldFiles int
}
