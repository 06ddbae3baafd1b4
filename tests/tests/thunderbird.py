"""Thunderbird without its windows, told what to do over Marionette (https://firefox-source-docs.mozilla.org/testing/marionette/).
Finds the calendars of a server as its dialog does, and does what it is told with one: a JSON array on each line."""

import json
import os
import socket
import subprocess
import sys
import time
from pathlib import Path

home, server, user, password = sys.argv[1:]

PREFERENCES = {
    "marionette.port": 0,
    # As for people: otherwise it is told to save no password.
    "remote.prefs.recommended": False,
    "app.update.disabledForTesting": True,
    "datareporting.policy.dataSubmissionPolicyBypassNotification": True,
    "mail.provider.suppress_dialog_on_startup": True,
    "network.proxy.type": 0,
}

OBEY = """
const [told, done] = arguments;
const { cal } = ChromeUtils.importESModule("resource:///modules/calendar/calUtils.sys.mjs");

function parse(text) {
  const parser = Cc["@mozilla.org/calendar/ics-parser;1"].createInstance(Ci.calIIcsParser);
  parser.parseString(text);
  return parser.getItems()[0];
}

const find = name => cal.manager.getCalendars().find(it => it.name == name);

async function read(uid) {
  const item = await find("Calendar").getItem(uid);
  if (!item) {
    throw new Error(`there is no ${uid}`);
  }
  return item;
}

const commands = {
  // What "New Calendar, On the Network" does.
  async find(server, user, password) {
    const found = await cal.provider.detection.detect(user, password, server, true, [], {});
    for (const calendar of [...found.values()].flat()) {
      calendar.setProperty("cache.enabled", true);
      cal.manager.registerCalendar(calendar);
    }
    return cal.manager.getCalendars().map(it => it.name).join("\\n");
  },
  async add(text) {
    return (await find("Calendar").addItem(parse(text))).id;
  },
  async read(uid) {
    // It looks at the server now and then; here it is to look at once.
    find("Calendar").refresh();
    const item = await read(uid);
    const series = item.recurrenceInfo;
    const exceptions = series?.getExceptionIds().map(id => series.getExceptionFor(id)) ?? [];
    return [item, ...exceptions].map(part => part.icalString).join("");
  },
  async edit(uid, from, to) {
    const item = await read(uid);
    if (!item.icalString.includes(from)) {
      throw new Error(item.icalString);
    }
    const edited = parse(item.icalString.replace(from, to));
    edited.calendar = item.calendar;
    await find("Calendar").modifyItem(edited, item);
  },
  // Saving the description's editor, after replacing a part of its HTML.
  async format(uid, from, to) {
    const item = await read(uid);
    const edited = item.clone();
    edited.descriptionHTML = (item.descriptionHTML ?? "").replace(from, to);
    await find("Calendar").modifyItem(edited, item);
  },
  // The description as the event's window shows it.
  async html(uid) {
    find("Calendar").refresh();
    return (await read(uid)).descriptionHTML;
  },
  // What a click on "Accept" does under an invitation that came by mail, and on "OK" under one that is off.
  async receive(text, person) {
    const invitation = Cc["@mozilla.org/calendar/itip-item;1"].createInstance(Ci.calIItipItem);
    invitation.init(text);
    invitation.targetCalendar = find("Calendar");
    for (const item of invitation.getItemList()) {
      item.setProperty("X-MOZ-INVITED-ATTENDEE", person);
    }
    const said = invitation.receivedMethod == "REQUEST" ? "ACCEPTED" : null;
    await new Promise((resolve, reject) => {
      const onOperationComplete = (calendar, status, type, id, detail) =>
        Components.isSuccessCode(status) ? resolve() : reject(new Error(String(detail)));
      let isKnown = false;
      cal.itip.processItipItem(invitation, (it, status, act) => {
        // It is told again whenever the calendar changes.
        if (isKnown) {
          return;
        }
        isKnown = true;
        if (!act) {
          reject(new Error(`nothing can be done with it: ${status}`));
        } else {
          act({ onOperationComplete }, said, { responseMode: Ci.calIItipItem.NONE });
        }
      });
    });
  },
  // What "Invite Attendees" asks for each guest.
  async busy(guest, from, to) {
    const found = await new Promise(resolve => {
      const [start, end] = [from, to].map(it => cal.createDateTime(it));
      // Each calendar reports separately, and only the server's first one asks.
      const all = [];
      const onResult = (operation, times) => {
        all.push(...times);
        if (!operation.isPending) {
          resolve(all);
        }
      };
      cal.freeBusyService.getFreeBusyIntervals(guest, start, end, Ci.calIFreeBusyInterval.BUSY_ALL, { onResult });
    });
    return found.map(it => it.interval.start.icalString).join();
  },
  // A click on "Accept", "Tentative" or "Decline" in the event's window.
  async respond(uid, response) {
    const item = await read(uid);
    const edited = item.clone();
    const own = cal.itip.getInvitedAttendee(edited);
    const answered = own.clone();
    answered.participationStatus = response;
    edited.removeAttendee(own);
    edited.addAttendee(answered);
    await find("Calendar").modifyItem(edited, item);
  },
  // "Delete only this occurrence".
  async skip(uid, time) {
    const item = await read(uid);
    const edited = item.clone();
    edited.recurrenceInfo.removeOccurrenceAt(cal.createDateTime(time));
    await find("Calendar").modifyItem(edited, item);
  },
  // "Snooze" in the reminder's window.
  async snooze(uid) {
    const item = await read(uid);
    const alarms = Cc["@mozilla.org/calendar/alarm-service;1"].getService(Ci.calIAlarmService);
    await alarms.snoozeAlarm(item, item.getAlarms()[0], cal.createDuration("PT5M"));
  },
  // Choosing another calendar in the event's window.
  async move(uid, to) {
    const item = await read(uid);
    const moved = item.clone();
    moved.calendar = find(to);
    await find(to).addItem(moved);
    await find("Calendar").deleteItem(item);
  },
  async delete(uid) {
    await find("Calendar").deleteItem(await read(uid));
  },
};

const [what, ...words] = told;
commands[what](...words).then(
  it => done({ done: it ?? null }),
  error => done({ failed: String(error) })
);
"""


class Marionette:
    """Messages are JSON, after their length and a colon."""

    def __init__(self, port):
        self.socket = socket.create_connection(("127.0.0.1", port))
        self.answers = self.socket.makefile("rb")
        self.read()
        self.ask("WebDriver:NewSession")
        self.ask("Marionette:SetContext", value="chrome")
        self.ask("WebDriver:SetTimeouts", script=60_000)

    def read(self):
        length = b""
        while (byte := self.answers.read(1)) != b":":
            if not byte:
                raise EOFError("Thunderbird is gone")
            length += byte
        return json.loads(self.answers.read(int(length)))

    def ask(self, what, **words):
        message = json.dumps([0, 1, what, words]).encode()
        self.socket.sendall(b"%d:%s" % (len(message), message))
        _, _, error, value = self.read()
        if error:
            raise RuntimeError(error["message"])
        return value

    def obey(self, told):
        return self.ask("WebDriver:ExecuteAsyncScript", script=OBEY, args=[told])["value"]


def port(profile, process):
    """It says so once it listens."""
    told = profile / "MarionetteActivePort"
    while not told.exists() or not told.read_text():
        if process.poll() is not None:
            raise EOFError("Thunderbird is gone")
        time.sleep(0.05)
    return int(told.read_text())


profile = Path(home) / "profile"
profile.mkdir(parents=True)
lines = [f"user_pref({json.dumps(name)}, {json.dumps(value)});\n" for name, value in PREFERENCES.items()]
(profile / "user.js").write_text("".join(lines))
process = subprocess.Popen(
    ["thunderbird", "--headless", "--no-remote", "--profile", profile]
    + ["--marionette", "--remote-allow-system-access"],
    env={**os.environ, "HOME": home},
    stdout=subprocess.DEVNULL,
    stderr=subprocess.DEVNULL,
)
try:
    thunderbird = Marionette(port(profile, process))
    for line in sys.stdin:
        told = json.loads(line)
        if told == ["find"]:
            told += [server, user, password]
        try:
            print(json.dumps(thunderbird.obey(told)), flush=True)
        except RuntimeError as error:
            print(json.dumps({"failed": str(error)}), flush=True)
finally:
    process.terminate()
    process.wait()
