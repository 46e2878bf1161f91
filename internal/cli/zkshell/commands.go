package zkshell

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/cli/tool"
	"gregor/internal/zookeeper/client"
	"gregor/internal/zookeeper/proto"
)

// command is one command of the shell.
type command struct {
	usage   string // the usage text after the command's name
	flags   string // option letters as for getopt; a colon marks a value
	minArgs int    // the minimum number of arguments
	watched bool   // accepts the old syntax `get path watch` for `get -w path`
	local   func(s *shell, ctx context.Context, a arguments) error
	run     func(s *shell, ctx context.Context, a arguments) error
	json    bool // supports --output json
	whole   bool // parses its own arguments
}

// commands returns the commands by name. They match ZooKeeper 3.8's shell, except for the quota
// commands, which Kafka does not need.
func commands() map[string]command {
	return map[string]command{
		"addWatch": {
			usage:   "[-m mode] path # optional mode is one of [PERSISTENT, PERSISTENT_RECURSIVE] - default is PERSISTENT_RECURSIVE",
			flags:   "m:",
			minArgs: 1,
			run:     runAddWatch,
		},
		"addauth":              {usage: "scheme auth", minArgs: 1, run: runAddAuth},
		"close":                {local: runClose},
		"config":               {usage: "[-c] [-w] [-s]", flags: "cws", run: runConfig},
		"connect":              {usage: "host:port", local: runConnect},
		"create":               {usage: "[-s] [-e] [-c] [-t ttl] path [data] [acl]", flags: "sect:", minArgs: 1, run: runCreate},
		"delete":               {usage: "[-v version] path", flags: "v:", minArgs: 1, run: runDelete},
		"deleteall":            {usage: "path [-b batch size]", flags: "b:", minArgs: 1, run: runDeleteAll},
		"get":                  {usage: "[-s] [-w] path", flags: "sw", minArgs: 1, watched: true, json: true, run: runGet},
		"getAcl":               {usage: "[-s] path", flags: "s", minArgs: 1, run: runGetACL},
		"getAllChildrenNumber": {usage: "path", minArgs: 1, run: runGetAllChildrenNumber},
		"getEphemerals":        {usage: "path", run: runGetEphemerals},
		"history":              {local: runHistory},
		"ls":                   {usage: "[-s] [-w] [-R] path", flags: "swR", minArgs: 1, watched: true, json: true, run: runLs},
		"printwatches":         {usage: "on|off", local: runPrintWatches},
		"quit":                 {local: runQuit},
		"reconfig": {
			usage: "[-s] [-v version] [[-file path] | [-members serverID=host:port1:port2;port3[,...]*]] | [-add serverId=host:port1:port2;port3[,...]]* [-remove serverId[,...]*]",
			whole: true,
			run:   runReconfig,
		},
		"redo":          {usage: "cmdno", local: runRedo},
		"removewatches": {usage: "path [-c|-d|-a] [-l]", flags: "cdal", minArgs: 1, run: runRemoveWatches},
		"set":           {usage: "[-s] [-v version] path data", flags: "sv:", minArgs: 2, run: runSet},
		"setAcl":        {usage: "[-s] [-v version] [-R] path acl", flags: "sv:R", minArgs: 2, run: runSetACL},
		"stat":          {usage: "[-w] path", flags: "w", minArgs: 1, watched: true, json: true, run: runStat},
		"sync":          {usage: "path", minArgs: 1, run: runSync},
		"version":       {local: runVersion},
		"whoami":        {run: runWhoAmI},
	}
}

// arguments is a parsed command.
type arguments struct {
	usage string
	args  []string
	flags map[byte]string
}

func (a arguments) has(flag byte) bool { _, ok := a.flags[flag]; return ok }

// version returns the value of -v, or -1, which matches any version.
func (a arguments) version() (int32, error) {
	text, ok := a.flags['v']
	if !ok {
		return -1, nil
	}
	n, err := strconv.ParseInt(text, 10, 32)
	if err != nil {
		return 0, errorf("-v argument must be an int value")
	}
	return int32(n), nil
}

// parseArguments reads options and arguments as commons-cli does: options anywhere, several letters
// in one word.
func parseArguments(c command, name string, words []string) (arguments, error) {
	a := arguments{usage: strings.TrimSpace(name + " " + c.usage), flags: map[byte]string{}}
	if c.whole {
		a.args = words
		return a, nil
	}
	for len(words) > 0 {
		word := words[0]
		words = words[1:]
		if word == "--" {
			a.args = append(a.args, words...)
			break
		}
		if len(word) < 2 || word[0] != '-' || isNumber(word) {
			a.args = append(a.args, word)
			continue
		}
		for letters := word[1:]; letters != ""; {
			i := strings.IndexByte(c.flags, letters[0])
			if i < 0 || letters[0] == ':' {
				return a, errorf("org.apache.commons.cli.UnrecognizedOptionException: Unrecognized option: %s", word)
			}
			if i+1 >= len(c.flags) || c.flags[i+1] != ':' {
				a.flags[letters[0]] = ""
				letters = letters[1:]
				continue
			}
			value := letters[1:]
			if value == "" {
				if len(words) == 0 {
					return a, errorf("org.apache.commons.cli.MissingArgumentException: Missing argument for option: %c", letters[0])
				}
				value, words = words[0], words[1:]
			}
			a.flags[letters[0]] = value
			break
		}
	}
	if len(a.args) < c.minArgs {
		return a, errorf("%s", a.usage)
	}
	return a, nil
}

func isNumber(word string) bool {
	_, err := strconv.ParseFloat(word, 64)
	return err == nil
}

// path validates the first argument as a znode path, and returns it with the chroot prepended.
func (s *shell) path(a arguments) (string, error) {
	if err := client.CheckPath(a.args[0]); err != nil {
		return "", errorf("%v", err)
	}
	return s.zk.WithChroot(a.args[0]), nil
}

// ask sends a request for path, and formats any error as ZooKeeper's shell does
// (CliWrapperException).
func (s *shell) ask(ctx context.Context, path string, req proto.Request) (proto.Reply, error) {
	reply, err := s.zk.Call(ctx, req)
	var code proto.Code
	switch {
	case err == nil:
		return reply, nil
	case errors.Is(err, client.ErrNotConnected):
		return nil, errorf("KeeperErrorCode = %s for %s", proto.SessionExpired, path)
	case !errors.As(err, &code):
		return nil, err
	}
	text, ok := map[proto.Code]string{
		proto.NoNode: "Node does not exist: ", proto.NoChildrenForEphemerals: "Ephemerals cannot have children: ",
		proto.NodeExists: "Node already exists: ", proto.NotEmpty: "Node not empty: ", proto.NotReadOnly: "Not a read-only call: ",
		proto.InvalidACL: "Acl is not valid : ", proto.NoAuth: "Insufficient permission : ",
		proto.BadArguments: "Arguments are not valid : ",
		proto.BadVersion:   "version No is not valid : ", proto.QuotaExceeded: "Quota has exceeded : ",
	}[code]
	if !ok {
		text = code.Error() + " for "
		if path == "" {
			text = code.Error()
		}
	}
	text += path
	if code == proto.ConnectionLoss {
		text += "\n" + s.connectionHint()
	}
	return nil, errorf("%s", text)
}

func runLs(s *shell, ctx context.Context, a arguments) error {
	path, err := s.path(a)
	if err != nil {
		return err
	}
	if a.has('R') {
		return s.visit(ctx, a.args[0], a.has('w'), func(p string) error { s.print("%s\n", p); return nil })
	}
	reply, err := s.ask(ctx, a.args[0], &proto.GetChildrenRequest{Type: proto.OpGetChildren2, Path: path, Watch: a.has('w')})
	if err != nil {
		return err
	}
	if a.has('w') {
		s.zk.Watch(client.ChildWatch, path)
	}
	r := reply.(*proto.Children2Reply)
	slices.Sort(r.Children)
	if s.flags.output == "json" {
		children := r.Children
		if children == nil {
			children = []string{}
		}
		return tool.PrintJSON(s.io.Out, nodeJSON{Path: a.args[0], Children: &children, Stat: newStatJSON(r.Stat)})
	}
	s.print("[%s]\n", strings.Join(r.Children, ", "))
	if a.has('s') {
		s.printStat(r.Stat)
	}
	return nil
}

// visit calls f for root and all its descendants. It visits all children of a node before it
// descends into them.
func (s *shell) visit(ctx context.Context, root string, watch bool, f func(path string) error) error {
	if _, err := s.ask(ctx, root, &proto.GetDataRequest{Path: s.zk.WithChroot(root), Watch: watch}); err != nil {
		return err
	}
	if watch {
		s.zk.Watch(client.DataWatch, s.zk.WithChroot(root))
	}
	if err := f(root); err != nil {
		return err
	}
	for below := []string{root}; len(below) > 0; {
		path := below[len(below)-1]
		below = below[:len(below)-1]
		children, err := s.childrenOf(ctx, path, watch)
		if err != nil {
			return err
		}
		for _, child := range children {
			if err := f(child); err != nil {
				return err
			}
		}
		slices.Reverse(children)
		below = append(below, children...)
	}
	return nil
}

// childrenOf returns the paths of a node's children; a node that has gone meanwhile has none.
func (s *shell) childrenOf(ctx context.Context, path string, watch bool) ([]string, error) {
	on := s.zk.WithChroot(path)
	reply, err := s.zk.Call(ctx, &proto.GetChildrenRequest{Type: proto.OpGetChildren, Path: on, Watch: watch})
	if errors.Is(err, proto.NoNode) {
		return nil, nil
	}
	if err != nil {
		return nil, errorf("%v for %s", err, path)
	}
	if watch {
		s.zk.Watch(client.ChildWatch, on)
	}
	children := reply.(*proto.ChildrenReply).Children
	slices.Sort(children)
	for i := range children {
		children[i] = strings.TrimSuffix(path, "/") + "/" + children[i]
	}
	return children, nil
}

func runGet(s *shell, ctx context.Context, a arguments) error {
	path, err := s.path(a)
	if err != nil {
		return err
	}
	return s.get(ctx, a, a.args[0], path)
}

// get prints the data of a node.
func (s *shell) get(ctx context.Context, a arguments, shown, path string) error {
	reply, err := s.ask(ctx, shown, &proto.GetDataRequest{Path: path, Watch: a.has('w')})
	if err != nil {
		return err
	}
	if a.has('w') {
		s.zk.Watch(client.DataWatch, path)
	}
	r := reply.(*proto.GetDataReply)
	if s.flags.output == "json" {
		return tool.PrintJSON(s.io.Out, newDataJSON(shown, r))
	}
	text := "null"
	if r.Data != nil {
		text = string(r.Data)
	}
	s.print("%s\n", text)
	if a.has('s') {
		s.printStat(r.Stat)
	}
	return nil
}

func runStat(s *shell, ctx context.Context, a arguments) error {
	path, err := s.path(a)
	if err != nil {
		return err
	}
	reply, err := s.ask(ctx, a.args[0], &proto.ExistsRequest{Path: path, Watch: a.has('w')})
	if err != nil {
		if a.has('w') {
			s.zk.Watch(client.ExistWatch, path)
		}
		return err
	}
	if a.has('w') {
		s.zk.Watch(client.DataWatch, path)
	}
	r := reply.(*proto.StatReply)
	if s.flags.output == "json" {
		return tool.PrintJSON(s.io.Out, nodeJSON{Path: a.args[0], Stat: newStatJSON(r.Stat)})
	}
	s.printStat(r.Stat)
	return nil
}

func runSet(s *shell, ctx context.Context, a arguments) error {
	version, err := a.version()
	if err != nil {
		return err
	}
	path, err := s.path(a)
	if err != nil {
		return err
	}
	reply, err := s.ask(ctx, a.args[0], &proto.SetDataRequest{Path: path, Data: []byte(a.args[1]), Version: version})
	if err == nil && a.has('s') {
		s.printStat(reply.(*proto.StatReply).Stat)
	}
	return err
}

// maxTTLMs is the longest time to live, in milliseconds (EphemeralType.TTL).
const maxTTLMs = 1<<40 - 1

func runCreate(s *shell, ctx context.Context, a arguments) error {
	e, sequential, container, ttl := a.has('e'), a.has('s'), a.has('c'), a.has('t')
	var ms int64
	var err error
	switch {
	case container && (e || sequential):
		return errorf("-c cannot be combined with -s or -e. Containers cannot be ephemeral or sequential.")
	case ttl:
		if ms, err = strconv.ParseInt(a.flags['t'], 10, 64); err != nil {
			return errorf("-t argument must be a long value")
		}
	}
	switch {
	case ttl && e:
		return errorf("TTLs cannot be used with Ephemeral znodes")
	case ttl && container:
		return errorf("TTLs cannot be used with Container znodes")
	case ttl && (ms <= 0 || ms > maxTTLMs):
		return errorf("ttl must be positive and cannot be larger than: %d", int64(maxTTLMs))
	}
	req := &proto.CreateRequest{Type: proto.OpCreate, ACL: proto.OpenACL()}
	switch {
	case container:
		req.Type, req.Flags = proto.OpCreateContainer, proto.ModeContainer
	case ttl && sequential:
		req.Type, req.Flags, req.TTLMs = proto.OpCreateTTL, proto.ModePersistentSequentialTTL, ms
	case ttl:
		req.Type, req.Flags, req.TTLMs = proto.OpCreateTTL, proto.ModePersistentTTL, ms
	case e && sequential:
		req.Flags = proto.ModeEphemeralSequential
	case e:
		req.Flags = proto.ModeEphemeral
	case sequential:
		req.Flags = proto.ModePersistentSequential
	}
	if len(a.args) > 1 {
		req.Data = []byte(a.args[1])
	}
	if len(a.args) > 2 {
		req.ACL = s.parseACL(a.args[2])
	}
	checked := a.args[0]
	if sequential {
		// The server appends a sequence number, so the path may end in a slash. Validate it with a
		// digit appended.
		checked += "1"
	}
	if err := client.CheckPath(checked); err != nil {
		return errorf("%v", err)
	}
	req.Path = s.zk.WithChroot(a.args[0])
	reply, err := s.ask(ctx, a.args[0], req)
	if err != nil {
		return err
	}
	var made string
	switch r := reply.(type) {
	case *proto.CreateReply:
		made = r.Path
	case *proto.Create2Reply:
		made = r.Path
	}
	s.warn("Created %s", s.zk.WithoutChroot(made))
	return nil
}

func runDelete(s *shell, ctx context.Context, a arguments) error {
	if len(a.args) > 1 {
		s.warn("'delete path [version]' has been deprecated. Please use 'delete [-v version] path' instead.")
	}
	version, err := a.version()
	if err != nil {
		return err
	}
	path, err := s.path(a)
	if err != nil {
		return err
	}
	_, err = s.ask(ctx, a.args[0], &proto.DeleteRequest{Path: path, Version: version})
	return err
}

// runDeleteAll deletes a node and its descendants, leaves first. The option -b sets the number of
// deletions per multi request.
func runDeleteAll(s *shell, ctx context.Context, a arguments) error {
	batch := int64(1000)
	if text, ok := a.flags['b']; ok {
		var err error
		if batch, err = strconv.ParseInt(text, 10, 32); err != nil {
			return errorf("-b argument must be an int value")
		}
	}
	if _, err := s.path(a); err != nil {
		return err
	}
	all := []string{a.args[0]}
	for i := 0; i < len(all); i++ {
		on := s.zk.WithChroot(all[i])
		reply, err := s.ask(ctx, all[i], &proto.GetChildrenRequest{Type: proto.OpGetChildren, Path: on})
		if err != nil {
			return err
		}
		for _, child := range reply.(*proto.ChildrenReply).Children {
			all = append(all, strings.TrimSuffix(all[i], "/")+"/"+child)
		}
	}
	slices.Reverse(all)
	for part := range slices.Chunk(all, int(max(batch, 1))) {
		multi := &proto.MultiRequest{Type: proto.OpMulti}
		for _, path := range part {
			multi.Ops = append(multi.Ops, &proto.DeleteRequest{Path: s.zk.WithChroot(path), Version: -1})
		}
		reply, err := s.zk.Call(ctx, multi)
		failed := err != nil
		if r, ok := reply.(*proto.MultiReply); ok {
			failed = failed || slices.ContainsFunc(r.Parts, func(p proto.MultiPart) bool { return p.Err != proto.OK })
		}
		if failed {
			return errorf("Failed to delete some node(s) in the subtree!")
		}
	}
	return nil
}

func runSync(s *shell, ctx context.Context, a arguments) error {
	path, err := s.path(a)
	if err != nil {
		return err
	}
	_, err = s.zk.Call(ctx, &proto.SyncRequest{Path: path})
	var code proto.Code
	switch {
	case err == nil:
		s.print("Sync is OK\n")
	case errors.As(err, &code):
		s.print("Sync has failed. rc=%d\n", int32(code))
		s.code = exitFailed
	default:
		return err
	}
	return nil
}

func runGetEphemerals(s *shell, ctx context.Context, a arguments) error {
	shown := "/"
	if len(a.args) > 0 {
		shown = a.args[0]
		if err := client.CheckPath(shown); err != nil {
			return errorf("%v", err)
		}
	}
	reply, err := s.ask(ctx, shown, &proto.GetEphemeralsRequest{Prefix: s.zk.WithChroot(shown)})
	if err != nil {
		return err
	}
	s.print("[%s]\n", strings.Join(reply.(*proto.ChildrenReply).Children, ", "))
	return nil
}

func runGetAllChildrenNumber(s *shell, ctx context.Context, a arguments) error {
	path, err := s.path(a)
	if err != nil {
		return err
	}
	reply, err := s.ask(ctx, a.args[0], &proto.GetAllChildrenNumberRequest{Path: path})
	if err != nil {
		return err
	}
	s.print("%d\n", reply.(*proto.NumberReply).Number)
	return nil
}

func runWhoAmI(s *shell, ctx context.Context, _ arguments) error {
	reply, err := s.ask(ctx, "", &proto.WhoAmIRequest{})
	if err != nil {
		return err
	}
	s.print("Auth scheme: User\n")
	for _, id := range reply.(*proto.WhoAmIReply).IDs {
		s.print("%s: %s\n", id.Scheme, id.ID)
	}
	return nil
}

// runConfig prints the ensemble's configuration, which is empty for a standalone server.
func runConfig(s *shell, ctx context.Context, a arguments) error {
	const node = "/zookeeper/config" // The chroot does not apply to this path.
	if a.has('c') {
		reply, err := s.ask(ctx, node, &proto.GetDataRequest{Path: node, Watch: a.has('w')})
		if err == nil {
			s.print("%s\n", strings.Join(clientAddresses(string(reply.(*proto.GetDataReply).Data)), ","))
		}
		return err
	}
	return s.get(ctx, a, node, node)
}

// clientAddresses takes the client addresses out of an ensemble's configuration.
func clientAddresses(config string) (all []string) {
	for line := range strings.Lines(config) {
		_, client, ok := strings.Cut(strings.TrimSpace(line), ";")
		if ok && strings.HasPrefix(line, "server.") {
			all = append(all, client)
		}
	}
	return all
}

func runAddAuth(s *shell, ctx context.Context, a arguments) error {
	req := &proto.AuthRequest{Scheme: a.args[0]}
	if len(a.args) > 1 {
		req.Auth = []byte(a.args[1])
	}
	_, err := s.zk.Call(ctx, req)
	// Print no error for a lost connection, because the shell has already printed it as a session
	// event.
	if errors.Is(err, client.ErrNotConnected) {
		return nil
	}
	if err != nil {
		return errorf("%v", err)
	}
	return nil
}

func runReconfig(s *shell, ctx context.Context, a arguments) error {
	_, err := s.ask(ctx, "", &proto.ReconfigRequest{NewMembers: strings.Join(a.args, ","), CurConfigID: -1})
	return err
}
