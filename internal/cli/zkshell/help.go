package zkshell

import (
	"fmt"
	"io"
	"maps"
	"slices"
)

// explainCommands lists the commands for --help. The list after an unknown command has no
// explanations, because it is the same as in ZooKeeper's shell.
func explainCommands(w io.Writer) {
	all := commands()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		fmt.Fprintf(w, "  %s %s\n      %s\n", name, all[name].usage, explanations()[name])
	}
}

func explanations() map[string]string {
	return map[string]string{
		"addWatch":             "Watch a znode until the watch is removed. The recursive mode also watches all znodes below it.",
		"addauth":              "Add credentials to the session, such as: addauth digest USER:PASSWORD",
		"close":                "Close the session.",
		"config":               "Print the ensemble's configuration. -c prints only the addresses for clients, -w sets a watch, -s adds the stat.",
		"connect":              "Open a new session.",
		"create":               "Create a znode: -s sequential, -e ephemeral, -c as a container, -t with a time to live in milliseconds.",
		"delete":               "Delete a znode that has no children. With -v, only if it has this version.",
		"deleteall":            "Delete a znode and all znodes below it. -b is the number of deletions in one request.",
		"get":                  "Print the data of a znode. -s adds its stat, and -w sets a watch.",
		"getAcl":               "Print the ACL of a znode. -s adds its stat.",
		"getAllChildrenNumber": "Count all znodes below a znode.",
		"getEphemerals":        "List the ephemeral znodes of this session whose paths begin with path.",
		"history":              "List the last commands with their numbers.",
		"ls":                   "List the children of a znode. -s adds its stat, -w sets a watch, and -R lists all znodes below it.",
		"printwatches":         "Choose whether the events of watches are printed.",
		"quit":                 "End the shell.",
		"reconfig":             "Ask the server to change the members of its ensemble.",
		"redo":                 "Run a command of the history again.",
		"removewatches":        "Remove the watches on children (-c), on data (-d), or all (-a). -l ignores an error of the server.",
		"set":                  "Set the data of a znode. -s prints its stat. With -v, only if it has this version.",
		"setAcl":               "Set the ACL of a znode, and with -R of all below it. -s prints its stat. With -v, only if the ACL has this version.",
		"stat":                 "Print the stat of a znode: its versions, times, owner and size. -w sets a watch.",
		"sync":                 "Wait until the server has caught up with the leader of its ensemble.",
		"version":              "Print the release of ZooKeeper whose shell this one matches.",
		"whoami":               "Print the identities of the session.",
	}
}
