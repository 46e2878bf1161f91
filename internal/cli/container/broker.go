package container

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"

	"gregor/internal/cli/container/images"
	"gregor/internal/config"
	"gregor/internal/config/jvm"
	"gregor/internal/storage/log/logfile"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// defaultClusterID is the default of Apache Kafka's image, so volumes formatted by that image have
// this id.
const defaultClusterID = "5L6g3nShT-eMCtK--X86sw"

// Broker is the configuration of a broker or controller. Its properties include Java's options.
type Broker struct {
	*Settings

	// The following fields control how empty log directories are formatted.
	ClusterID          string // If empty, nothing is formatted and the nodes choose an id.
	InitialControllers string // the voters of a dynamic quorum, as for kafka-storage
	Standalone         bool   // this node is the only voter of a dynamic quorum
	ScramUsers         []ScramUser

	Topics []kmsg.CreateTopicsRequestTopic // to create after the start
	// FitCoordinatorTopics is the node's option of that name. The coordinators' topics have one
	// replica by default in wurstmeister's image, and three in Confluent's, and a container for the
	// one can look exactly like a container for the other.
	FitCoordinatorTopics bool
	// TemporaryData is set if no log directory is on a volume.
	TemporaryData bool
}

// Broker derives the settings of a broker. If no properties are given at all, they are those of a
// cluster with a single node.
func (c *Container) Broker(ctx context.Context) (*Broker, error) {
	b, err := c.brokerWithoutJava(ctx)
	if err != nil {
		return nil, err
	}
	config.AddJava(b.Properties, jvm.Read(jvm.Broker, c.getenv))
	return b, nil
}

// brokerWithoutJava is like Broker, but leaves out Java's options, which no properties file has.
func (c *Container) brokerWithoutJava(ctx context.Context) (*Broker, error) {
	b := &Broker{Settings: c.newSettings()}
	bitnami, err := b.readProperties(ctx)
	if err != nil {
		return nil, err
	}
	dir := images.DefaultDir
	if len(b.Properties) == 0 || b.onlyOpensHTTP() {
		maps.Copy(b.Properties, singleNode())
		dir = images.SingleNodeDir
	}
	if err := b.refuseRegistryImage(); err != nil {
		return nil, err
	}
	if c.env["ZOOKEEPER_CONNECT"] != "" && b.Properties["zookeeper.connect"] == "" {
		b.warn("ZOOKEEPER_CONNECT", "this variable is ignored, so the broker runs alone: the variables of settings begin with KAFKA_")
	}
	b.readTopics()
	if bitnami == nil {
		b.FitCoordinatorTopics = b.mayBeForWurstmeister()
		b.addOldAddresses()
	}
	b.completeSingleNode()
	b.deriveListeners()
	b.requireCertificates()
	if err := b.addSecrets(); err != nil {
		return nil, err
	}
	if err := b.placeData(dir, bitnami != nil || c.env["ALLOW_PLAINTEXT_LISTENER"] != ""); err != nil {
		return nil, err
	}
	if err := b.chooseClusterID(); err != nil {
		return nil, err
	}
	if bitnami != nil {
		if err := bitnami.configure(); err != nil {
			return nil, err
		}
	}
	if err := errors.Join(b.refusePlaintext(), b.checkOtherFiles(images.Broker)); err != nil {
		return nil, err
	}
	return b, nil
}

// readProperties adds the properties that the user has given. The result is nil unless the
// container was written for Bitnami's image.
func (b *Broker) readProperties(ctx context.Context) (*bitnami, error) {
	if err := b.readFileVariables(mayBeInFile); err != nil {
		return nil, err
	}
	if err := b.runCommands(ctx); err != nil {
		return nil, err
	}
	if err := b.addMountedFile(images.Broker); err != nil {
		return nil, err
	}
	if err := b.addVariables(); err != nil {
		return nil, err
	}
	if err := b.addEdits(); err != nil {
		return nil, err
	}
	return b.readBitnami()
}

func (b *Broker) chooseClusterID() error {
	given := b.env["CLUSTER_ID"]
	if given == "auto" || b.Properties["process.roles"] == "" && (given == "" || b.Properties["zookeeper.connect"] != "") {
		return nil
	}
	stored, err := b.storedClusterID()
	b.ClusterID = cmp.Or(given, stored, defaultClusterID)
	if b.isConfigured() {
		// A user's own step may have formatted the directories, as that of Testcontainers does.
		b.ClusterID = cmp.Or(stored, b.ClusterID)
	}
	return err
}

// storedClusterID returns the cluster id of the node's data, or "" if there is no data.
func (b *Broker) storedClusterID() (string, error) {
	dir, _, _ := strings.Cut(cmp.Or(b.Properties["metadata.log.dir"], b.Properties["log.dirs"], b.Properties["log.dir"]), ",")
	meta, err := config.ReadProperties(filepath.Join(strings.TrimSpace(dir), logfile.MetaPropertiesFile))
	switch {
	case errors.Is(err, fs.ErrPermission):
		return "", fmt.Errorf("user %d: %w; %s", os.Getuid(), err, ownerAdvice)
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return "", err
	}
	return meta["cluster.id"], nil
}
