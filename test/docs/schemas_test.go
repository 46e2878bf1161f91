package docs

import (
	"testing"

	"gregor/test/docs/page"
)

const (
	registryListener = "schema.registry.listener=http://localhost:8081"
	orderSchema      = `{"type":"record","name":"Order","fields":[{"name":"item","type":"string"}]}`
	registerOrder    = "gregor schemas register --subject orders-value --file order.avsc"
)

func TestSchemaRegistryPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/applications/schema-registry.md", "curl")
	p.Start("gregor up").Prints("Ctrl-C", "http://localhost:8081")
	p.Run("versions/latest", `"version":1`)
	p.Start("schemas check").Exits(2)
	p.Run("schemas register", "version 2 of")
}

func TestSchemaRegistryServicePage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/schema-registry-service.md", "curl")
	p.Broker()
	p.Write("schema-registry.properties", p.Block("kafkastore.bootstrap.servers="))
	p.Await("/config")
	p.Sh("kafka-topics.sh --bootstrap-server localhost:9092 --describe --topic _schemas", "deletion.protection=true")
	p.Run("schema-registry-stop", "schema-registry.properties")
}

// The broker's registry must serve a schema that another registry has stored, under the same id.
func TestSchemaRegistryMigrationPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/schema-registry-migration.md")
	broker := p.Broker()
	p.Sh("kafka-topics.sh --bootstrap-server localhost:9092 --create --topic _schemas --config cleanup.policy=compact")
	p.Background("gregor produce _schemas --key-separator '|'").Type(
		`{"keytype":"SCHEMA","subject":"orders-value","version":1,"magic":1}|` +
			`{"subject":"orders-value","version":1,"id":42,"schema":"\"string\"","deleted":false}`).Exits(0)
	broker.Interrupt()

	p.Broker(p.Block("schema.registry.listener="))
	p.Await("schemas list")
	p.Sh("gregor schemas show --subject orders-value", "has id 42")
	p.Rest()
}

func TestSchemaToolsPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/applications/schema-tools.md")
	broker := p.Broker(registryListener)
	p.Run("schemas show")
	p.Sh("cat latest.avsc", `"string"`)
	check := p.Run("schemas check")
	p.Write("order.avsc", `{"type":"record","name":"Order","fields":[{"name":"item","type":"int"}]}`)
	check.Again().Exits(2).Prints("item")
	p.Run("schemas delete")
	p.Sh("gregor consume orders --registry http://localhost:8081", `{"item":"tea"}`)
	broker.Interrupt()

	p.Background("gregor up --secure").Prints("Ctrl-C")
	p.Sh(registerOrder + " --url https://localhost:8081 --command-config data/secure/clients/admin.properties")
	p.Run("schemas list", "orders-value")
}

func TestSchemaValidationPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/applications/schema-validation.md")
	p.Broker(registryListener)
	p.Topic("orders", 1)
	p.Write("order.avsc", orderSchema)
	p.Sh(registerOrder)
	p.Start("--value-as text").Exits(1)
	p.Sh("kafka-get-offsets.sh --bootstrap-server localhost:9092 --topic orders", "orders:0:1\n")
}
