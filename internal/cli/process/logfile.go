package process

// logFileEnv is the variable that passes the path of the log file to a background server.
const logFileEnv = "GREGOR_DAEMON_FILE"

// LogName determines the name of a background server's log file.
type LogName struct {
	// Program is the base name of the file to which Kafka's scripts send a server's output,
	// PROGRAM.out. In gregor, that file is a link to the log of the most recently started server.
	Program string
	// Node distinguishes servers that have the same Program.
	Node string
}

func (n LogName) file() string { return n.Program + "-" + n.Node + ".out" }

// Rotation configures the rotation of a background server's log file.
type Rotation struct {
	// MaxBytes is the size at which the file is rotated. Zero disables rotation.
	MaxBytes int64
	OldFiles int
}
