package interop

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"gregor/test/kit"
	"gregor/test/kit/zookeeper"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// unpackDebian returns a directory with the files of Debian packages. Installing the packages would
// start their services.
func unpackDebian(t *testing.T, packages ...string) string {
	dir := t.TempDir()
	download := exec.CommandContext(t.Context(), "apt-get", append([]string{"download"}, packages...)...)
	download.Dir = dir
	runToEnd(t, download)
	for _, file := range kit.MustGet(filepath.Glob(filepath.Join(dir, "*.deb"))) {
		runToEnd(t, exec.Command("dpkg-deb", "--extract", file, dir))
	}
	return dir
}

const nginxConfig = `
load_module usr/lib/nginx/modules/ndk_http_module.so;
load_module usr/lib/nginx/modules/ngx_http_lua_module.so;
daemon off;
master_process off;
pid nginx.pid;
events {}
http {
  access_log off;
  client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
  lua_package_path "${prefix}usr/share/lua/5.1/?.lua;;";
  server {
    listen 127.0.0.1:%d;
    location / {
      content_by_lua_block {
        local producer = require("nginx.kafka.producer"):new({{host = "127.0.0.1", port = %d}}, {socket_timeout = 60000})
        for i = 0, 9 do
          assert(producer:send("orders", nil, "0-" .. i))
        end
        ngx.say("all are sent")
      }
    }
  }
}`

func TestOldLuaProducerOfNginx(t *testing.T) {
	kit.SoakOnly(t)
	t.Parallel()
	dir := unpackDebian(t, "nginx", "libnginx-mod-http-lua", "libnginx-mod-http-ndk", "lua-nginx-kafka",
		"lua-resty-core", "lua-resty-lrucache", "libluajit2-5.1-2", "libpcre3")
	port, web := kit.FreePort(t), kit.FreePort(t)
	// nginx resolves no host names.
	s := kit.Start(t, kit.Options{Ours: true, Port: port, Extra: []string{fmt.Sprint("advertised.listeners=PLAINTEXT://127.0.0.1:", port)}})
	kit.CreateTopic(t, s.Addr, "orders", 1)
	kit.Must(t, os.WriteFile(filepath.Join(dir, "nginx.conf"), fmt.Appendf(nil, nginxConfig, web, port), 0o644))
	nginx := exec.Command(filepath.Join(dir, "usr/sbin/nginx"), "-p", dir, "-c", "nginx.conf", "-e", "stderr")
	libraries := append(kit.MustGet(filepath.Glob(dir+"/lib/*-linux-*")), kit.MustGet(filepath.Glob(dir+"/usr/lib/*-linux-*"))...)
	nginx.Env = []string{"LD_LIBRARY_PATH=" + strings.Join(libraries, ":")}
	kit.StartProcess(t, nginx)
	kit.AwaitText(t, pageText(web, "/"), "all are sent")
	expectOldRecords(t, s.Addr, "orders", 1)
}

const burrowConfig = `
[zookeeper]
servers=[%[1]q]
[client-profile.old]
kafka-version=%[2]q
[cluster.local]
class-name="kafka"
servers=[%[3]q]
client-profile="old"
offset-refresh=1
[consumer.local]
class-name="kafka"
cluster="local"
servers=[%[3]q]
client-profile="old"
[httpserver.default]
address="127.0.0.1:%[4]d"
`

// Burrow reads __consumer_offsets itself: as messages or as batches, depending on kafka-version.
func TestOldBurrowSeesTheLag(t *testing.T) {
	kit.SoakOnly(t)
	t.Parallel()
	program := filepath.Join(unpackDebian(t, "burrow"), "usr/bin/Burrow")
	s, connect := startForOldClients(t), zookeeper.Start(t, zookeeper.Options{}).Addr
	kit.CreateTopic(t, s.Addr, "orders", 1)
	client := kit.Client(t, s.Addr)
	for range 10 {
		kit.Produce(t, client, &kgo.Record{Topic: "orders"})
	}
	var offsets kadm.Offsets
	offsets.AddOffset("orders", 0, 3, -1)
	commit := func() { kit.Must(t, kadm.NewClient(client).CommitAllOffsets(kit.Context(t), "billing", offsets)) }
	commit()
	for _, version := range []string{"0.8.2", "0.10.0", "2.0.0"} {
		t.Run(version, func(t *testing.T) {
			dir, web := t.TempDir(), kit.FreePort(t)
			config := fmt.Appendf(nil, burrowConfig, connect, version, s.Addr, web)
			kit.Must(t, os.WriteFile(filepath.Join(dir, "burrow.toml"), config, 0o644))
			burrow := exec.Command(program, "--config-dir", dir)
			burrow.Dir = dir
			kit.StartProcess(t, burrow)
			kit.AwaitText(t, func() string {
				commit() // Burrow drops the commits that it reads before it knows the end of the partition
				return pageText(web, "/v3/kafka/local/consumer/billing")()
			}, `"current-lag":7`)
		})
	}
}
