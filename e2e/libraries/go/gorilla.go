package main

import (
	"fmt"
	"os"
	"time"

	"github.com/gorilla/websocket"
)

func gorilla(uri string) error {
	dialer := websocket.Dialer{HandshakeTimeout: 3 * time.Second}
	ws, _, err := dialer.Dial(uri, nil)
	if err != nil {
		return err
	}
	defer ws.Close()
	for {
		_ = ws.SetReadDeadline(time.Now().Add(5 * time.Second))
		if err := ws.WriteMessage(websocket.TextMessage, []byte("hello")); err != nil {
			return err
		}
		_, text, err := ws.ReadMessage()
		if err != nil {
			return err
		}
		fmt.Println(string(text))
		time.Sleep(200 * time.Millisecond)
	}
}

// gorillaClosing does what node/closing.js does.
func gorillaClosing(uri string) error {
	ws, _, err := websocket.DefaultDialer.Dial(uri, nil)
	if err != nil {
		return err
	}
	for err == nil {
		var text []byte
		_, text, err = ws.ReadMessage()
		switch {
		case string(text) == "close":
			err = ws.WriteMessage(websocket.CloseMessage, websocket.FormatCloseMessage(websocket.CloseNormalClosure, ""))
		case err == nil:
			err = ws.WriteMessage(websocket.TextMessage, text)
		}
	}
	ws.Close()
	fmt.Println("closed")
	os.Exit(0)
	return nil
}
