import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { newDirectory, run, Server } from "../support/programs";
import type { Scenario, Tab } from "../support/tab";

const PASSWORD = "sécret:1";

async function logIn(tab: Tab, user: string, password = PASSWORD): Promise<void> {
  await tab.page.getByLabel("User").fill(user);
  await tab.page.getByLabel("Password").fill(password);
  await tab.page.keyboard.press("Enter");
}

export async function loginTests(scenario: Scenario): Promise<void> {
  const hash = run("beachd", ["--hash-password"], `${PASSWORD}\n`).trim();
  const user = (name: string, right: string) => `[${name}]\npassword-hash = "${hash}"\n${right}\n`;
  const admin = user("ops", "admin = true");
  const audit = user("audit", 'read = [""]');
  const usersFile = join(newDirectory(), "users.toml");
  writeFileSync(usersFile, admin + user("shop", 'read = ["cart:"]') + audit);
  const server = await Server.start({ "users-file": usersFile });
  server.send(`AUTH ops "${PASSWORD}"`, "MSET cart:1 shells salary:1 private", "BEACH.FLUSH");

  await scenario(
    "a deep link survives a failed login, and a logout forgets the user",
    async (tab) => {
      tab.expectFailedRequests(/status of 401/);
      await tab.open(server.url, "keys?key=salary:1");
      await logIn(tab, "ops", "wrong");
      await tab.sees("The user name or the password is wrong.", tab.page.getByRole("alert"));
      await logIn(tab, "ops");
      await tab.sees("private", tab.region("Key details"));
      const stored = await tab.page.evaluate(
        () => sessionStorage.length + localStorage.length + document.cookie.length,
      );
      assert.equal(stored, 0);

      await tab.button("Log out").click();
      tab.expectFailedRequests(/status of 40[13]/);
      await logIn(tab, "shop");
      await tab.sees("You do not have permission", tab.region("Key details"));
      assert.doesNotMatch(await tab.page.locator("body").innerText(), /private/);
    },
  );

  await scenario("each user sees only what that user may read", async (tab) => {
    await tab.open(server.url, "keys?delimiter=");
    await tab.page.reload();
    await logIn(tab, "shop");
    await tab.sees("cart:1", tab.region("Key list"));
    await tab.sees(/Keys1Size/, tab.region("Sizes"));
    await tab.go("keys?pattern=*:1");
    await tab.sees("1 match in 1 key.", tab.region("Key list"));
    assert.doesNotMatch(await tab.page.locator("body").innerText(), /salary/);
    server.send(`AUTH ops "${PASSWORD}"`, "SET price:1 5");
    writeFileSync(usersFile, admin + user("shop", 'read = ["cart:", "price:"]') + audit);
    server.signal("SIGHUP");
    await tab.sees("begin with cart: or price:");
    await tab.sees("2 matches", tab.region("Key list"));
    for (const [view, refusal] of Object.entries({
      overview: "Only an admin may see the slow log",
      tree: "may see the LSM tree",
      events: "may see the events",
      clients: "may see the list of clients",
      "keys?key=cart:1&show=path": "may see the path of a read",
    })) {
      await tab.go(view);
      await tab.sees(refusal);
    }

    await tab.button("Log out").click();
    await logIn(tab, "audit");
    await tab.page.getByRole("list", { name: "Steps of the read" }).getByRole("link").click();
    await tab.sees("Only an admin may see the blocks");

    writeFileSync(usersFile, admin);
    server.signal("SIGHUP");
    await server.printed(/ reloaded.* reloaded/s);
    await tab.sees("The server no longer accepts your password.");
  });
}
