//go:build linux

package storm

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"
)

// A poolSpec describes the logins of a poolServer.
type poolSpec struct {
	Size    int           // database connections; 0 is unlimited
	Queries int           // of one login, each of which waits for a connection; 0 is 1
	Query   time.Duration // that a query takes
	FIFO    bool          // queries get connections in order, as with Node's pg; database/sql picks a waiter at random
}

// A poolServer is a backend on net/http and database/sql. It accepts every connection, and finishes a login whose client
// has left. Its log and its replies are those of node/login.js. The query ?hold=5s delays a response without using the pool.
type poolServer struct {
	Pool    poolSpec
	Addr    string
	Refuses bool // every response is 503

	db    *sql.DB
	turns chan struct{} // a channel wakes its senders in order
}

func (p *poolServer) serve() error {
	p.db, p.turns = sql.OpenDB(sleepingDB(p.Pool.Query)), make(chan struct{}, p.Pool.Size)
	p.db.SetMaxOpenConns(p.Pool.Size)
	l, err := net.Listen("tcp", p.Addr)
	if err != nil {
		return err
	}
	fmt.Println("listening")
	return http.Serve(l, p)
}

func (p *poolServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if p.Refuses {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	if hold, err := time.ParseDuration(r.FormValue("hold")); err == nil {
		time.Sleep(hold)
	}
	if name := r.Header.Get("X-Login"); name != "" {
		fmt.Println("login", name)
		for range max(p.Pool.Queries, 1) {
			if err := p.query(); err != nil {
				http.Error(w, err.Error(), http.StatusInternalServerError)
				return
			}
		}
	}
	ip, _, _ := net.SplitHostPort(p.Addr)
	if r.Header.Get("Upgrade") == "" {
		fmt.Fprint(w, ip)
		return
	}
	conn, _, _, err := ws.UpgradeHTTP(r, w)
	if conn != nil {
		defer conn.Close()
	}
	for err == nil {
		if _, _, err = wsutil.ReadClientData(conn); err == nil {
			err = wsutil.WriteServerText(conn, []byte(ip))
		}
	}
}

func (p *poolServer) query() error {
	if p.Pool.FIFO {
		p.turns <- struct{}{}
		defer func() { <-p.turns }()
	}
	_, err := p.db.Exec("login")
	return err
}

// A sleepingDB is a driver, and a connection, whose every statement takes that long.
type sleepingDB time.Duration

func (d sleepingDB) Connect(context.Context) (driver.Conn, error) { return d, nil }
func (d sleepingDB) Driver() driver.Driver                        { return d }
func (d sleepingDB) Open(string) (driver.Conn, error)             { return d, nil }
func (sleepingDB) Prepare(string) (driver.Stmt, error)            { return nil, errors.ErrUnsupported }
func (sleepingDB) Begin() (driver.Tx, error)                      { return nil, errors.ErrUnsupported }
func (sleepingDB) Close() error                                   { return nil }

func (d sleepingDB) ExecContext(context.Context, string, []driver.NamedValue) (driver.Result, error) {
	time.Sleep(time.Duration(d))
	return driver.ResultNoRows, nil
}
