package zookeeper

import "gregor/internal/zookeeper/proto"

// opName returns the abbreviation of an operation in the output of the cons command, as in
// ZooKeeper's FinalRequestProcessor.
func opName(op proto.Op) string {
	switch op {
	case proto.OpCreate, proto.OpCreate2, proto.OpCreateContainer, proto.OpCreateTTL:
		return "CREA"
	case proto.OpDelete, proto.OpDeleteContainer:
		return "DELE"
	case proto.OpSetData:
		return "SETD"
	case proto.OpSetACL:
		return "SETA"
	case proto.OpMulti:
		return "MULT"
	case proto.OpMultiRead:
		return "MLTR"
	case proto.OpReconfig:
		return "RECO"
	case proto.OpCloseSession:
		return "CLOS"
	case proto.OpPing:
		return "PING"
	case proto.OpSync:
		return "SYNC"
	case proto.OpExists:
		return "EXIS"
	case proto.OpGetData:
		return "GETD"
	case proto.OpGetACL:
		return "GETA"
	case proto.OpGetChildren, proto.OpGetChildren2:
		return "GETC"
	case proto.OpGetAllChildrenNumber:
		return "GETACN"
	case proto.OpGetEphemerals:
		return "GETE"
	case proto.OpSetWatches:
		return "SETW"
	case proto.OpSetWatches2:
		return "STW2"
	case proto.OpAddWatch:
		return "ADDW"
	case proto.OpCheckWatches:
		return "CHKW"
	case proto.OpRemoveWatches:
		return "REMW"
	case proto.OpWhoAmI:
		return "HOMI"
	case proto.OpCheck:
		return "CHEC"
	}
	return "NA"
}
