import { render } from "preact";
import "./styles/base.css";

render(<h1>BeachDB inspector</h1>, document.body);
