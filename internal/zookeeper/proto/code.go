package proto

import "strconv"

// Code is an error code of ZooKeeper (ZooKeeper's KeeperException.Code). It implements error, but
// OK is not an error: compare with OK, or use Err.
type Code int32

const (
	OK                      Code = 0
	SystemError             Code = -1
	RuntimeInconsistency    Code = -2
	DataInconsistency       Code = -3
	ConnectionLoss          Code = -4
	MarshallingError        Code = -5
	Unimplemented           Code = -6
	OperationTimeout        Code = -7
	BadArguments            Code = -8
	UnknownSession          Code = -12
	NewConfigNoQuorum       Code = -13
	ReconfigInProgress      Code = -14
	APIError                Code = -100
	NoNode                  Code = -101
	NoAuth                  Code = -102
	BadVersion              Code = -103
	NoChildrenForEphemerals Code = -108
	NodeExists              Code = -110
	NotEmpty                Code = -111
	SessionExpired          Code = -112
	InvalidCallback         Code = -113
	InvalidACL              Code = -114
	AuthFailed              Code = -115
	SessionMoved            Code = -118
	NotReadOnly             Code = -119
	EphemeralOnLocalSession Code = -120
	NoWatcher               Code = -121
	RequestTimeout          Code = -122
	ReconfigDisabled        Code = -123
	SessionClosedNeedsSASL  Code = -124
	QuotaExceeded           Code = -125
	ThrottledOp             Code = -127
)

var codeNames = map[Code]string{
	OK: "Ok", SystemError: "SystemError", RuntimeInconsistency: "RuntimeInconsistency",
	DataInconsistency: "DataInconsistency", ConnectionLoss: "ConnectionLoss", MarshallingError: "MarshallingError",
	Unimplemented: "Unimplemented", OperationTimeout: "OperationTimeout", BadArguments: "BadArguments",
	UnknownSession: "Unknown session", NewConfigNoQuorum: "NewConfigNoQuorum", ReconfigInProgress: "ReconfigInProgress",
	APIError: "APIError", NoNode: "NoNode", NoAuth: "NoAuth", BadVersion: "BadVersion",
	NoChildrenForEphemerals: "NoChildrenForEphemerals", NodeExists: "NodeExists", NotEmpty: "Directory not empty",
	SessionExpired: "Session expired", InvalidCallback: "Invalid callback", InvalidACL: "InvalidACL",
	AuthFailed: "AuthFailed", SessionMoved: "Session moved", NotReadOnly: "Not a read-only call",
	EphemeralOnLocalSession: "Ephemeral node on local session", NoWatcher: "No such watcher",
	RequestTimeout: "Request timeout", ReconfigDisabled: "Reconfig is disabled",
	SessionClosedNeedsSASL: "Session closed because client failed to authenticate", QuotaExceeded: "Quota has exceeded",
	ThrottledOp: "Op throttled due to high load",
}

// String returns the text of KeeperException for the code, or its number.
func (c Code) String() string {
	if name, ok := codeNames[c]; ok {
		return name
	}
	return "Unknown error " + strconv.Itoa(int(c))
}

// Error implements error.
func (c Code) Error() string { return "KeeperErrorCode = " + c.String() }

// Err returns the code as an error, or nil for OK.
func (c Code) Err() error {
	if c == OK {
		return nil
	}
	return c
}
