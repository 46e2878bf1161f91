package clusterdir

import (
	"cmp"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/config"
)

// Addition is a broker to add.
type Addition struct {
	// ID is the new broker's id. Zero selects the highest id in use plus one.
	ID   int
	Host string
	// Port is the lowest port for the broker's Kafka listeners. Zero starts from the ports of the
	// cluster's first broker.
	Port int
	// Like is the id of the broker whose settings are copied. If it is zero, Add chooses a broker,
	// or returns ErrBrokersDiffer if the brokers' settings conflict.
	Like int
}

const rackKey = "broker.rack"

// Add adds a broker to the cluster. It copies the file of an existing broker and changes only the
// node-specific settings, so settings that gregor does not know are copied too. notes lists things
// that the operator should check.
func (c *Cluster) Add(a Addition) (n *Node, notes []string, err error) {
	id := 0
	for _, other := range c.Nodes {
		inFile, _ := strconv.Atoi(other.Get("node.id"))
		id = max(id, other.ID+1, inFile+1)
	}
	id = cmp.Or(a.ID, id)
	drafts := c.draftsOf(id, a.Host)
	chosen, notes, err := choose(drafts, a.Like)
	if err != nil {
		return nil, nil, err
	}
	n = chosen.Node
	n.Remove("broker.id", "cordoned.log.dirs")
	n.Set("node.id", strconv.Itoa(id))
	n.Set("process.roles", "broker")
	rack := n.Get(rackKey)
	if !allAgree(drafts, rackKey) || rack != "" && len(drafts) == 1 && !hasReference(rack) {
		n.Remove(rackKey)
		notes = append(notes, "Other brokers have a rack. Set "+rackKey+" for this one.")
	}
	neighbours := slices.DeleteFunc(slices.Clone(c.Nodes), func(other *Node) bool { return !sameMachine(other.Host(), a.Host) })
	chosen.separateFiles(neighbours)
	notes = append(notes, chosen.placeListeners(a, c.portsFor(a, chosen.model, neighbours))...)
	for _, key := range keysOf(drafts) {
		namesModel := replaceWord(n.Get(key), chosen.model.Host(), a.Host) != n.Get(key)
		if len(drafts) == 1 && namesModel && !isAddress(key) && !strings.HasPrefix(key, "controller.quorum.") {
			notes = append(notes, fmt.Sprintf("Check %s: it names %s, as it does for the only other broker.", key, chosen.model.Host()))
		}
	}
	c.insert(n)
	return n, notes, nil
}

// draft is a candidate configuration file for a new broker. It is derived from the file of an
// existing broker, which is in the model field.
type draft struct {
	*Node
	model *Node
}

func (c *Cluster) draftsOf(id int, host string) (drafts []draft) {
	for _, model := range c.Brokers() {
		d := draft{c.NewNode(id), model}
		// Keep the permissions of the file being copied, because the operator may have put a
		// password into it.
		d.mode = model.mode
		d.setText(model.text)
		if former := c.FormerDir(model); former != "" {
			d.follow(move{former, c.Dir})
		}
		drafts = append(drafts, d)
	}
	for _, key := range keysOf(drafts) {
		// A value on which several brokers agree is cluster-wide, and is copied unchanged even if
		// it mentions one of the brokers.
		isShared := allAgree(drafts, key) && (len(drafts) > 1 || !isOwnFile(key) && !isKeyStore(key))
		if isShared || isOfStore(key) || isAddress(key) || strings.HasPrefix(key, "controller.quorum.") {
			continue
		}
		for _, d := range drafts {
			if value, isSet := d.props[key]; isSet {
				d.Set(key, d.renamed(key, drafts, value, host))
			}
		}
	}
	return drafts
}

// renamed adapts a setting that was copied from an existing broker. It replaces that broker's name,
// host and id with the new broker's. Leading path components stay unchanged if all brokers share
// them. For example, if brokers 1 and 2 use /disk-1/kafka-1 and /disk-1/kafka-2, broker 3 gets
// /disk-1/kafka-3.
func (d draft) renamed(key string, drafts []draft, value, host string) string {
	separators := regexp.MustCompile(`[^/\\,;:@"= ]+`)
	own := separators.FindAllString(d.model.props[key], -1)
	// Compare the brokers' paths component by component, counting from the end. The start of a path
	// may have changed if the cluster's directory was moved.
	fromEnd := len(separators.FindAllString(value, -1)) + 1
	return separators.ReplaceAllStringFunc(value, func(part string) string {
		fromEnd--
		varies := slices.ContainsFunc(drafts, func(other draft) bool {
			parts := separators.FindAllString(other.model.props[key], -1)
			return len(parts) == len(own) && fromEnd <= len(own) && parts[len(own)-fromEnd] != own[len(own)-fromEnd]
		})
		if !varies && fromEnd > 1 && !strings.Contains(value, part+",") {
			return part
		}
		if changed := replaceWord(replaceWord(part, d.model.Name, d.Name), d.model.Host(), host); changed != part {
			return changed
		}
		// Replace the copied broker's id with the new broker's id, but only in paths and ${...}
		// references. Elsewhere a number may equal the id by coincidence.
		if varies && strings.ContainsAny(value, `/\$`) {
			return replaceBetween(`\D`, part, strconv.Itoa(d.model.ID), strconv.Itoa(d.ID))
		}
		return part
	})
}

func replaceWord(text, old, new string) string { return replaceBetween(`[^A-Za-z0-9]`, text, old, new) }

func replaceBetween(border, text, old, new string) string {
	if old == "" {
		return text
	}
	word := regexp.MustCompile(`(^|` + border + `)` + regexp.QuoteMeta(old) + `($|` + border + `)`)
	return word.ReplaceAllString(text, "${1}"+strings.ReplaceAll(new, "$", "$$")+"${2}")
}

// separateFiles appends the new broker's name to any data directory or audit file that another node
// on the same machine already uses.
func (d draft) separateFiles(neighbours []*Node) {
	var taken []string
	for _, other := range neighbours {
		taken = slices.Concat(taken, other.Dirs(), []string{other.Get(auditKey)})
	}
	separate := func(path string) string {
		if path == "" || strings.HasPrefix(path, "/dev/") || !slices.Contains(taken, path) {
			return path
		}
		return strings.TrimRight(path, `/\`) + "-" + d.Name
	}
	d.change(func(key, value string) string {
		switch {
		case !isOwnFile(key) || hasReference(value):
			return value
		case key == auditKey:
			return separate(strings.TrimSpace(value))
		}
		return changeDirs(value, separate)
	})
}

// portsFor chooses the ports of a new broker. The model argument is the existing broker whose
// settings are copied. The result maps each of that broker's ports to the new broker's port.
//
// For each listener, the search for a free port starts at the port that the cluster's first broker
// uses, or at a.Port. It skips the ports of other nodes on the same machine.
func (c *Cluster) portsFor(a Addition, model *Node, neighbours []*Node) map[int]int {
	keys := append([]string{"listeners"}, httpKeys...)
	taken := map[int]bool{}
	for _, other := range neighbours {
		for _, l := range other.Listeners(keys...) {
			taken[l.Port] = true
		}
		// Reserve the node's controller port, even if the node is not a controller yet.
		taken[other.ForClients().Port+2] = true
	}
	ports := map[int]int{0: 0}
	for _, key := range keys {
		for _, l := range model.Listeners(key) {
			if _, isPlaced := ports[l.Port]; isPlaced {
				continue
			}
			port := l.Port
			for _, first := range c.Brokers()[0].Listeners(key) {
				if first.Name == l.Name {
					port = first.Port
				}
			}
			if a.Port != 0 && key == "listeners" {
				port = a.Port
			}
			for taken[port] {
				port++
			}
			taken[port] = true
			ports[l.Port] = port
		}
	}
	return ports
}

// placeListeners rewrites the copied listeners with the new broker's host and ports, and drops the
// controller listeners.
func (d draft) placeListeners(a Addition, ports map[int]int) (notes []string) {
	ofControllers := strings.Split(strings.ToUpper(strings.ReplaceAll(d.Get("controller.listener.names"), " ", "")), ",")
	d.change(func(key, value string) string {
		if !isAddress(key) || value == "" {
			return value
		}
		var entries []string
		for entry := range strings.SplitSeq(value, ",") {
			l, ok := parseListener(entry)
			if slices.Contains(ofControllers, strings.ToUpper(l.Name)) {
				continue
			}
			host, isSure := d.hostFor(key, l, a.Host)
			port, isBound := ports[l.Port]
			if ok {
				entry = JoinListeners(Listener{l.Name, host, cmp.Or(port, l.Port)})
			}
			if !ok || !isSure || !isBound {
				notes = append(notes,
					fmt.Sprintf("Check %s in %s: node %d does not have its own host and port there.", entry, key, d.model.ID))
			}
			entries = append(entries, entry)
		}
		return strings.Join(entries, ",")
	})
	return notes
}

func (d draft) hostFor(key string, l Listener, host string) (_ string, isSure bool) {
	isNeededByOthers := l.Name == d.model.ForClients().Name || strings.EqualFold(l.Name, d.Get("inter.broker.listener.name"))
	switch {
	case key == "listeners" && isNeededByOthers && l.Host == bindHost(d.model.Host()):
		return bindHost(host), true
	case l.Host == "" || net.ParseIP(l.Host).IsUnspecified() || hasReference(l.Host) || config.IsLoopback(l.Host) && !isNeededByOthers:
		return l.Host, true
	}
	return host, sameMachine(l.Host, d.model.Host())
}
