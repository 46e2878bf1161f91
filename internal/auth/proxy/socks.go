package proxy

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/url"
	"strconv"

	socks "golang.org/x/net/proxy"
)

// dialSOCKS5 connects to target through a SOCKS 5 proxy, which resolves the host name.
func dialSOCKS5(ctx context.Context, dialer *net.Dialer, proxy, target *url.URL) (net.Conn, error) {
	var login *socks.Auth
	if proxy.User != nil {
		password, _ := proxy.User.Password()
		login = &socks.Auth{User: proxy.User.Username(), Password: password}
	}
	through, err := socks.SOCKS5("tcp", proxy.Host, login, dialer)
	if err != nil {
		return nil, err
	}
	return through.(socks.ContextDialer).DialContext(ctx, "tcp", target.Host)
}

// Constants of the SOCKS 4 protocol.
const (
	socks4Version = 4
	socks4Connect = 1
	socks4Granted = 90
)

// dialSOCKS4 connects to target through a SOCKS 4 proxy. It resolves the host name locally, because
// SOCKS 4 supports only IPv4 addresses.
func dialSOCKS4(ctx context.Context, dialer *net.Dialer, proxy, target *url.URL) (net.Conn, error) {
	addresses, err := net.DefaultResolver.LookupNetIP(ctx, "ip4", target.Hostname())
	if err != nil {
		return nil, err
	}
	port, err := strconv.ParseUint(target.Port(), 10, 16)
	if err != nil {
		return nil, err
	}
	request := binary.BigEndian.AppendUint16([]byte{socks4Version, socks4Connect}, uint16(port))
	request = append(request, addresses[0].Unmap().AsSlice()...)
	request = append(request, proxy.User.Username()+"\x00"...)
	return dialTunnel(ctx, dialer, proxy, func(conn net.Conn) error {
		if _, err := conn.Write(request); err != nil {
			return err
		}
		var reply [8]byte
		if _, err := io.ReadFull(conn, reply[:]); err != nil {
			return err
		}
		if reply[1] != socks4Granted {
			return fmt.Errorf("it refuses the connection with code %d of SOCKS 4", reply[1])
		}
		return nil
	})
}
