package container

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"gregor/internal/auth/sasl"
)

// addZooKeeper adds the TLS and SASL settings for the connection to ZooKeeper.
func (b *bitnami) addZooKeeper() error {
	protocol, err := b.oneOf("KAFKA_ZOOKEEPER_PROTOCOL", "PLAINTEXT", "SASL", "SSL", "SASL_SSL")
	if err != nil || b.Properties["zookeeper.connect"] == "" {
		return err
	}
	own := user{name: b.env["KAFKA_ZOOKEEPER_USER"], password: b.env["KAFKA_ZOOKEEPER_PASSWORD"]}
	switch {
	case own.name != "" && own.password != "":
		b.setDefault("zookeeper.sasl.jaas.config", loginModule(sasl.Plain, own, nil), "KAFKA_ZOOKEEPER_USER")
	case own.name != "" || own.password != "" || strings.HasPrefix(protocol, "SASL") && !b.useJAASFile():
		return errors.New("the login at ZooKeeper needs both KAFKA_ZOOKEEPER_USER and KAFKA_ZOOKEEPER_PASSWORD")
	}
	if strings.HasSuffix(protocol, "SSL") {
		return b.addZooKeeperStores()
	}
	b.warnUnused("KAFKA_ZOOKEEPER_PROTOCOL is neither SSL nor SASL_SSL",
		"KAFKA_ZOOKEEPER_TLS_TRUSTSTORE_FILE", "KAFKA_ZOOKEEPER_TLS_KEYSTORE_PASSWORD", "KAFKA_ZOOKEEPER_TLS_TRUSTSTORE_PASSWORD")
	return nil
}

// addZooKeeperStores adds the TLS settings for the connection to ZooKeeper. As in Bitnami's image,
// KAFKA_ZOOKEEPER_TLS_VERIFY_HOSTNAME=false does not disable host name verification.
func (b *bitnami) addZooKeeperStores() error {
	kind, err := b.oneOf("KAFKA_ZOOKEEPER_TLS_TYPE", "JKS", "PEM")
	if err != nil {
		return err
	}
	extension := "." + strings.ToLower(kind)
	if err := b.require("zookeeper.ssl.client.enable", "true", "KAFKA_ZOOKEEPER_PROTOCOL"); err != nil {
		return err
	}
	if variable := "KAFKA_ZOOKEEPER_TLS_VERIFY_HOSTNAME"; isYes(b.env[variable]) {
		if err := b.require("zookeeper.ssl.endpoint.identification.algorithm", "HTTPS", variable); err != nil {
			return err
		}
	}
	trusted := cmp.Or(b.Properties["zookeeper.ssl.truststore.location"],
		b.trustStore("KAFKA_ZOOKEEPER_TLS_TRUSTSTORE_FILE", "zookeeper.truststore"+extension))
	if trusted == "" {
		return notMounted("zookeeper.truststore"+extension, "or set KAFKA_ZOOKEEPER_TLS_TRUSTSTORE_FILE")
	}
	b.setDefault("zookeeper.ssl.truststore.location", trusted, "KAFKA_ZOOKEEPER_TLS_TRUSTSTORE_FILE")
	if own := b.findBitnami("certs/zookeeper.keystore" + extension); own != "" && b.Properties["zookeeper.ssl.keystore.location"] == "" {
		if key := b.findBitnami("certs/zookeeper.keystore.key"); key != "" && kind == "PEM" {
			return fmt.Errorf("the key for ZooKeeper must be in one file with its certificate: append %s to %s, and remove it", key, own)
		}
		b.set("zookeeper.ssl.keystore.location", own, "KAFKA_ZOOKEEPER_PROTOCOL")
	}
	for _, store := range []string{"keystore", "truststore"} {
		variable := "KAFKA_ZOOKEEPER_TLS_" + strings.ToUpper(store) + "_PASSWORD"
		if b.env[variable] != "" {
			b.setDefault("zookeeper.ssl."+store+".password", b.env[variable], variable)
		}
		if kind == "PEM" {
			b.setDefault("zookeeper.ssl."+store+".type", kind, "KAFKA_ZOOKEEPER_TLS_TYPE")
		}
	}
	return nil
}
