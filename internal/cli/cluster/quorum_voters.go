package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/base/vfs"
	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
	"gregor/internal/config"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log/logfile"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// quorumVoter is a controller that joins or leaves the quorum (KIP-853).
type quorumVoter struct {
	id          int32
	directoryID ident.UUID
	listeners   []kmsg.AddRaftVoterRequestListener
}

// voterToAdd reads the new controller's properties file and the id of its metadata directory.
func (f *quorumFlags) voterToAdd() (*quorumVoter, error) {
	props, err := f.connection.Properties()
	if err != nil {
		return nil, err
	}
	v := &quorumVoter{}
	text, ok := props["node.id"]
	if !ok {
		return nil, errors.New("node.id not found in configuration file. Is this a valid controller configuration file?")
	}
	id, err := strconv.ParseInt(strings.TrimSpace(text), 10, 32)
	switch {
	case err != nil:
		return nil, fmt.Errorf("node.id is %q in %s, but must be a number", text, f.connection.Config.Value())
	case id < 0:
		return nil, errors.New("node.id was negative in configuration file. Is this a valid controller configuration file?")
	}
	v.id = int32(id)
	if !strings.Contains(props["process.roles"], "controller") {
		return nil, errors.New(
			"process.roles did not contain 'controller' in configuration file. Is this a valid controller configuration file?")
	}
	dir := strings.TrimSpace(props["metadata.log.dir"])
	if dir == "" {
		first, _, _ := strings.Cut(strings.TrimSpace(props["log.dirs"]), ",")
		dir = strings.TrimSpace(first)
	}
	if dir == "" {
		return nil, errors.New("Neither metadata.log.dir nor log.dirs were found. Is this a valid controller configuration file?")
	}
	meta, err := logfile.ReadMetaProperties(vfs.OS{}, config.DecodeDir(dir))
	switch {
	case err != nil:
		return nil, fmt.Errorf("Unable to read meta.properties from %s: %w", dir, err)
	case meta == nil:
		return nil, fmt.Errorf("Unable to read meta.properties from %s", dir)
	case meta.DirectoryID == [16]byte{}:
		return nil, fmt.Errorf("No directory id found in %s", dir)
	}
	v.directoryID = meta.DirectoryID
	v.listeners, err = controllerListeners(props)
	return v, err
}

// controllerListeners returns the new controller's address for each name in
// controller.listener.names. advertised.listeners takes precedence over listeners.
func controllerListeners(props map[string]string) ([]kmsg.AddRaftVoterRequestListener, error) {
	at := map[string]kmsg.AddRaftVoterRequestListener{}
	for _, key := range []string{"listeners", "advertised.listeners"} {
		for _, word := range strings.Split(props[key], ",") {
			word = strings.TrimSpace(word)
			if word == "" {
				continue
			}
			name, address, _ := strings.Cut(word, "://")
			host, portText, err := net.SplitHostPort(address)
			port, portErr := strconv.ParseUint(portText, 10, 16)
			if err != nil || portErr != nil {
				return nil, fmt.Errorf("%s has %q, but an entry is NAME://host:port", key, word)
			}
			if host == "" {
				host = "localhost"
			}
			name = strings.ToUpper(name)
			at[name] = kmsg.AddRaftVoterRequestListener{Name: name, Host: host, Port: uint16(port)}
		}
	}
	names, ok := props["controller.listener.names"]
	if !ok {
		return nil, errors.New("controller.listener.names was not found. Is this a valid controller configuration file?")
	}
	var found []kmsg.AddRaftVoterRequestListener
	for _, name := range strings.Split(names, ",") {
		name = strings.ToUpper(strings.TrimSpace(name))
		l, ok := at[name]
		if !ok {
			return nil, fmt.Errorf("Cannot find information about controller listener name: %s", name)
		}
		if !slices.ContainsFunc(found, func(f kmsg.AddRaftVoterRequestListener) bool { return f.Name == name }) {
			found = append(found, l)
		}
	}
	return found, nil
}

// voterToRemove returns the voter that the options identify.
func (f *quorumFlags) voterToRemove() (*quorumVoter, error) {
	if f.id.Int() < 0 {
		return nil, fmt.Errorf("Invalid negative --controller-id: %d", f.id.Int())
	}
	id, err := client.ParseTopicID(f.directoryID.Value())
	if err != nil {
		return nil, fmt.Errorf("Failed to parse --controller-directory-id: %w", err)
	}
	return &quorumVoter{id: int32(f.id.Int()), directoryID: id}, nil
}

func addVoter(ctx context.Context, c *client.Cluster, v *quorumVoter, dryRun bool) error {
	done := "DRY RUN of adding"
	if !dryRun {
		req := kmsg.NewPtrAddRaftVoterRequest()
		req.TimeoutMillis, req.VoterID, req.VoterDirectoryID, req.Listeners = tool.RequestTimeoutMs, v.id, v.directoryID, v.listeners
		resp, err := req.RequestWith(ctx, c)
		if err == nil {
			err = tool.Answer(resp.ErrorCode, resp.ErrorMessage)
		}
		if errors.Is(err, kerr.DuplicateVoter) {
			return fmt.Errorf(
				"%w. If its metadata directory is a new one, remove controller %d with the old directory's id first: describe --replication shows it",
				err, v.id)
		}
		if err != nil {
			return quorumUnsupported(err)
		}
		done = "Added"
	}
	endpoints := make([]string, len(v.listeners))
	for i, l := range v.listeners {
		endpoints[i] = l.Name + "://" + net.JoinHostPort(l.Host, strconv.Itoa(int(l.Port)))
	}
	fmt.Fprintf(c.IO.Out, "%s controller %d with directory id %s and endpoints: %s\n",
		done, v.id, v.directoryID, strings.Join(endpoints, ", "))
	return nil
}

func removeVoter(ctx context.Context, c *client.Cluster, v *quorumVoter, dryRun bool) error {
	// The trailing space yields two spaces in the output, as in Kafka up to 4.3.
	done := "DRY RUN of removing "
	if !dryRun {
		req := kmsg.NewPtrRemoveRaftVoterRequest()
		req.VoterID, req.VoterDirectoryID = v.id, v.directoryID
		resp, err := req.RequestWith(ctx, c)
		if err == nil {
			err = tool.Answer(resp.ErrorCode, resp.ErrorMessage)
		}
		if err != nil {
			return quorumUnsupported(err)
		}
		done = "Removed "
	}
	fmt.Fprintf(c.IO.Out, "%s KRaft controller %d with directory id %s\n", done, v.id, v.directoryID)
	return nil
}
